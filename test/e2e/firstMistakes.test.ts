import { SMALL, useLab } from '../support/lab-suite';
import { testFirstMistakes } from './cases/firstMistakes';

describe('a first build with one mistake after the other', () => {
  testFirstMistakes(useLab({ ...SMALL, base: 199, nodes: ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-2'] }));
});
